import assert from 'node:assert';
import { once } from 'node:events';
import net from 'node:net';
import test from 'node:test';
import { startKafka } from 'moldau';

test('a cluster starts and stops', async () => {
  const kafka = await startKafka({ brokers: 3 });
  assert.equal(kafka.brokers.length, 3);
  await assert.rejects(kafka.createTopic('t', { config: { 'retention.ms': 'long' } }), /retention.ms/);
  await kafka.stop();
  await kafka.stop();
  await assert.rejects(once(net.connect(...kafka.brokers[0].split(':').reverse()), 'connect'), /ECONNREFUSED/);
});

test('a failed start gives the reason', () => assert.rejects(startKafka({ settings: { 'num.partitions': 'many' } }), /num.partitions/));

test('a forgotten broker does not keep the process alive', () => startKafka());
