'use strict';
// A real Kafka broker for tests. index.d.ts documents the interface.

const { execFile, spawn } = require('node:child_process');
const path = require('node:path');
const { promisify } = require('node:util');

const command = path.join(__dirname, '../../build/portable/bin/moldau');

function options(option, settings) {
  return Object.entries(settings).map(([name, value]) => `${option}=${name}=${value}`);
}

async function startKafka({ brokers = 1, settings = {}, timeoutMs = 60000 } = {}) {
  const args = ['server', '--ephemeral', `--brokers=${brokers}`, ...options('--override', settings)];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const handles = [child, child.stdout, child.stderr];
  const closed = new Promise((resolve) => child.once('close', (code, signal) => resolve(signal ?? `status ${code}`)));
  let log = '';
  let timer;
  child.stderr.setEncoding('utf8').on('data', (text) => (log += text));

  async function stop() {
    handles.forEach((handle) => handle.ref());
    child.kill();
    await closed;
  }

  const bootstrapServers = await new Promise((resolve, reject) => {
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text) => {
      output += text;
      if (output.includes('\n')) resolve(output.trim());
    });
    child.on('error', reject);
    closed.then((end) => reject(new Error(log.trim() || `moldau exited with ${end}`)));
    timer = setTimeout(() => {
      child.kill();
      reject(new Error(`moldau did not start within ${timeoutMs} ms\n${log}`.trim()));
    }, timeoutMs);
  }).finally(() => clearTimeout(timer));
  // A forgotten broker must not keep this process alive. It exits when the process does.
  handles.forEach((handle) => handle.unref());

  async function createTopic(name, { partitions, config = {} } = {}) {
    const create = ['topics', `--bootstrap-server=${bootstrapServers}`, '--create', `--topic=${name}`];
    if (partitions !== undefined) create.push(`--partitions=${partitions}`);
    await promisify(execFile)(command, [...create, ...options('--config', config)], { timeout: timeoutMs });
    return name;
  }

  return {
    bootstrapServers,
    brokers: bootstrapServers.split(','),
    get log() {
      return log;
    },
    createTopic,
    stop,
  };
}

module.exports = { command, startKafka };
