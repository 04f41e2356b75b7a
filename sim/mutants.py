"""Planted bugs: name, file, what stands there, what stands there instead, within how many seeds it must be found. The
text must occur exactly once, so a mutant cannot rot unseen."""
MUTANTS = [
    ("fsync-skipped", "src/broker/core/part/sync.c", "y->rc = os_fdatasync(y->os, y->segs[i]->fd);", "y->rc = 0;", 40),
    ("write-back-failure-ignored", "src/broker/core/part/sync.c", "y->rc = os_write_back(", "(void)!os_write_back(", 400),
    ("journal-not-synced", "src/broker/core/part/writer.c", "    if (w->rc == 0) w->rc = os_fdatasync(os, w->fd);\n    if (w->rc) snprintf", "    if (w->rc) snprintf", 40),
    ("journal-regions-overlap", "src/broker/core/part/writer.c", "i * s->bytes + s->pos", "s->pos", 200),
    ("journal-not-put-back", "src/broker/node/host/partitions.c", "(rc = part_restore(p, b->journal, o->start_offset)) != 0", "false", 40),
    ("journal-written-over", "src/broker/core/part/commit.c", "c->full = !other_half_is_free(c);", "c->full = false && !other_half_is_free(c);", 500),
    ("sealed-tail-not-journaled", "src/broker/core/part/commit.c", "if (from == s->size) continue;", "if (from == s->size || (i + 1 < t->segs_n && log_active_segment(p->log)->size)) continue;", 80),
    ("lost-segment-not-restored", "src/broker/core/part/commit.c", "    if (h.base_offset < log_end_offset(l)) return 0;", "    if (h.base_offset < log_end_offset(l) || log_active_segment(l)->size + h.bytes > p->cfg.segment_bytes) return 0;", 200),
    ("journal-removed-early", "src/broker/core/part/commit.c", "    if (ps->owing_n || !paid) return;", "    if (!paid) return;", 500),
    ("acknowledged-early", "src/broker/core/part/append.c", "!a->unsynced && part_syncs_acks_all(p))", "p->home->sync == PART_SYNC_ALWAYS)", 40),
    ("names-not-synced", "src/broker/core/part/sync.c", "if (y->rc == 0 && (y->name_made || y->parent))", "if (y->rc == 0 && y->parent)", 80),
    ("index-not-synced", "src/broker/core/part/sync.c", "for (int i = 0; i < y->sealed_n && y->rc == 0; i++)", "for (int i = 0; i < 0 && y->rc == 0; i++)", 400),
    ("duplicates-not-seen", "src/broker/core/part/append.c", "(rc = check_producer(p, a, &h, &dup)) == 1) {", "(rc = check_producer(p, a, &h, &dup)) == 1 && (rc = 0) != 0) {", 40),
    ("producers-not-replayed", "src/broker/core/part/snapshot.c", "    return producers_note(&p->producers, batch, h, aborted);", "    return false;", 40),
    ("gap-kept", "src/broker/core/log/recover.c", "if (lost_before(l, o, base, *next)) {", "if (false && lost_before(l, o, base, *next)) {", 80),
    ("recovery-point-ahead", "src/broker/node/host/checkpoint_write.c", "p->claiming = log_recovery_point(p->log);", "p->claiming = log_flushed_offset(p->log);", 400),
    ("metadata-not-synced", "src/broker/node/controller/controller.c", "c->sync_rc = os_fdatasync(", "c->sync_rc = 0 && os_fdatasync(", 80),
    ("clean-mark-left", "src/broker/node/server/last_run.c", "r = rc == 0 && d->clean ? os_unlink(os, path) : 0;", "r = 0;", 200),
    ("folder-name-not-synced", "src/io/os/os_util.c", "        if (rc == 0) rc = fsync_parent(os, p);\n", "        if (rc == 0) rc = 0;\n", 80),
    ("offset-read-off-by-one", "src/broker/core/log/read.c", "while (h->last_offset < offset) {", "while (h->last_offset <= offset) {", 40),
    ("page-cache-trusted", "src/io/os/os_util.c", "rc = fd < 0 ? fd : os_settle(x->os, fd);", "rc = fd < 0 ? fd : 0;", 400),
    ("newest-value-dropped", "src/broker/core/log/clean_batch.c", "if (x->r.offset < clean_map_get(&f->map, x->key)) return false;", "if (x->r.offset <= clean_map_get(&f->map, x->key)) return false;", 40),
    ("cleaned-log-not-synced", "src/broker/core/log/clean.c", "    if (rc == 0) rc = os_fdatasync(c->os, c->fd);\n", "", 200),
    ("metadata-name-not-synced", "src/broker/node/controller/controller_start.c", "    if (rc == 0) rc = os_fsync_dir(zero->shard->os, node->meta_dir); /* its own name */\n", "", 400),
    ("copy-not-synced", "src/broker/core/log/copy.c", "    if (rc == 0) rc = os_fdatasync(c->os, c->to_fd);\n", "", 400),
    ("stray-log-not-cleared", "src/broker/core/part/mover.c", "x->copy ? NULL : clear_place(m, x);", "NULL;", 100),
    ("move-not-finished", "src/broker/core/part/locate.c", "!e.in_named && dirs[named].moves &&", "false &&", 100),
    ("short-write-not-cut", "src/broker/core/log/log.c", "    if (!wrote || (os_fstat(l->os, s->fd, &st) == 0 && st.size == s->size)) return 0;", "    (void)wrote, (void)st;\n    return 0;", 40),
    ("producers-not-taken-back", "src/broker/core/part/fault.c", "        if (a->producer_id >= 0)\n            producers_go_back(", "        if (a->producer_id < -1)\n            producers_go_back(", 80),
    ("refused-change-acknowledged", "src/broker/node/controller/controller.c", "if (rc) op->err = rc;", "if (rc) (void)0;", 80),
    ("unopened-for-good", "src/broker/node/host/partitions.c", "if (u->no_room) timer_set_ms(", "if (!u->no_room) timer_set_ms(", 80),
    ("scrub-fences-nothing", "src/broker/core/part/scrub.c", "if (x->rc == ERR_CORRUPT_MESSAGE) part_fence", "if (x->rc == ERR_BUSY) part_fence", 200, "--damaged"),
    ("gap-passed-over", "src/broker/core/log/read.c", "if (!log_may_lack(l, offset) || !log_may_end_early(l, l->segs[i + 1]->base_offset) ||", "if (", 400),
    ("metadata-cut", "src/broker/node/controller/controller_start.c", "was_synced || bad->sound_behind > UNSYNCED_BATCHES_MAX", "was_synced && false", 400),
    ("old-generation-commits", "src/broker/core/grp/grp_offset.c", "sender(g, member_id, instance_id, generation)", "member(g, member_id, instance_id)", 40),
    ("sessions-without-end", "src/broker/core/grp/grp_join.c", "if (!m->is_new && (m->join || m->sync)) return;", "if (!m->is_new) return;", 80),
    ("commits-not-synced", "src/broker/node/coord/coord.c", "x->append.acks_all = true;", "x->append.acks_all = false;", 80),
    ("groups-not-loaded", "src/broker/node/coord/coord.c", "        if (rec.key.p)\n", "        if (!rec.key.p)\n", 40),
    ("assignments-not-logged", "src/broker/core/grp/grp_join.c", "grp_record_group(c, g, assigned, (size_t)q->assignments_n);", "grp_record_group(c, g, NULL, 0);", 200),
    ("sessions-by-wall-clock", "src/broker/node/coord/groups.c", "ev->mono_ms = group_clock_ms(c);", "ev->mono_ms = ev->now_ms;", 200),
    ("session-of-its-shard", "src/broker/node/fetch/session.c", "shard_send(b->shard, home_of(b, l->id), &l->msg);", "shard_send(b->shard, b->shard->id, &l->msg);", 40),
    ("notice-not-awaited", "src/broker/node/api/fetch.c", "f->away_n -= fetch_subset_disarm(fs);", "f->away_n -= fetch_subset_disarm(fs) || true;", 400),
    ("wake-up-lost", "src/broker/node/fetch/subset.c", "    x->gained_bytes = 0;\n", "", 40),
    ("change-not-read", "src/broker/node/api/fetch.c", "if (read_rest(f)) answer(f);", "if (true || read_rest(f)) answer(f);", 80),
    ("late-record-joins-next-transaction", "src/broker/core/net/input.c", "c->left = true;", "", 400),
    ("repeats-in-front", "src/broker/core/part/append.c", "        part_wait_in_order(&p->wait_sync, a);\n        part_make", "        list_push_front(&p->wait_sync, &a->link);\n        part_make", 200),
    ("forgetful-client-loses", "src/broker/core/part/producers.c", "if (forgot(e, h, b->last_offset)) return ERR_UNKNOWN_PRODUCER_ID;", "", 80),
    ("end-forgotten", "src/broker/core/txn/txn.c", "        if (t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT) mark(c, t);\n        watch_time", "        watch_time", 400),
    ("committed-for-aborted", "src/broker/node/coord/markers.c", "m->producer_epoch, m->commit,", "m->producer_epoch, true,", 40),
    ("offsets-before-the-end", "src/broker/core/grp/grp_offset.c", "    if (producer_id >= 0) txn_store(s, o, producer_id, v);\n", "    if (producer_id < -1) txn_store(s, o, producer_id, v);\n", 80),
    ("taken-from-its-reader", "src/broker/core/grp/grp_reconcile.c", "        if (grp_owner_of(g, tp)) waits = true;", "        if (false && grp_owner_of(g, tp)) waits = true;", 80),
    ("revocation-not-awaited", "src/broker/core/grp/grp_reconcile.c", "if (revoking.n && still_owns(owned, &revoking)) {", "if (false && still_owns(owned, &revoking)) {", 80),
    ("newcomer-gets-too-little", "src/broker/core/grp/grp_reconcile.c", "grp_tps_of(taken, n);", "grp_tps_of(taken, n / 2);", 80),
    ("shares-not-logged", "src/broker/core/grp/grp_consumer_record.c", "if (all || m->dirty & DIRTY_CURRENT) log_current", "if (all) log_current", 200),
    ("split-transaction-stays", "src/kafka/backup/plan.c", "rc == 0 && p->transactional ?", "rc == 0 && p->transactional && false ?", 8, "--backup"),
    ("ended-partition-ignored", "src/kafka/backup/settle.c", "if (!p->held_back) return false;", "if (p) return false;", 16, "--backup"),
    ("expired-pieces-joined", "src/kafka/backup/settle.c", " || c->to_offset <= part->start", "", 80, "--backup"),
    ("tied-markers-ordered", "src/kafka/backup/settle.c", " && end == i + 1 && ties_first(c, i - 1) == i - 1", "", 200, "--backup"),
    ("index-overwritten", "src/kafka/backup/writer.c", "rc = store_put_new(", "rc = store_put(", 16, "--backup"),
    ("expired-step-reused", "src/kafka/backup/writer.c", "(rc == ERR_NOENT || (rc == 0 && c.points_n))", "(rc == ERR_NOENT && (rc = 0) != 0)", 200, "--backup"),
    ("orphans-not-adopted", "src/kafka/backup/writer.c", "if (!p || c->to_offset <= p->copied_offset) continue;", "if (!p || c->to_offset) continue;", 80, "--backup"),
    ("live-pack-expires", "src/kafka/backup/upkeep.c", "chunks[i].to_offset > p->start_offset", "chunks[i].from_offset >= p->start_offset", 16, "--backup"),
    ("late-point-ends-streams", "src/kafka/backup/upkeep.c", "        if (!p) p = backup_stream_find(&o->next_streams, chunks[i].stream);\n", "", 200, "--backup"),
]

"""The same for runs of whole clusters."""
CLUSTER_MUTANTS = [
    ("full-controller-stays", "src/broker/node/controller/kraft.c", "if (st.voters.n < 2) return false;", "if (st.voters.n) return false;", 8, "--scenario=full-controller", "--lasting"),
    ("starved-broker-stays", "src/broker/node/controller/kraft.c", " || is_starved(k));", ");", 200, "--lasting"),
    ("backlog-not-set-apart", "src/broker/node/replica/followers.c", "has_backlog(x, bytes) ? LANE_LAGGING", "has_backlog(x, bytes) ? LANE_CURRENT", 12, "--congested"),
    ("internal-behind-backlog", "src/broker/node/replica/followers.c", "x->awaited_until_ns) return false;", "x->awaited_until_ns) return true;", 24, "--congested"),
    ("awaited-behind-backlog", "src/broker/node/replica/followers.c", "if (!x->behind) x->awaited_until_ns = now_ns +", "x->awaited_until_ns = x->behind ? 0 : now_ns +",
     200, "--congested"),
    ("votes-wait-for-writes", "src/broker/core/net/input.c", "return key != KEY_PRODUCE && (", "return key == KP_API_FETCH && (", 6, "--congested"),
    ("replicas-not-synced", "src/broker/node/server/wiring.c", ": PART_SYNC_REPLICAS,", ": PART_SYNC_AUTO,", 20, "--defaults"),
    ("one-copy-by-default", "src/broker/core/ctl/copies.c", "max_i64(im->brokers_n, 1), REPLICAS)", "max_i64(im->brokers_n, 1), 1)", 20, "--defaults"),
    ("followers-not-synced", "src/broker/node/replica/fetcher.c", "p->awaited_below = d->awaited_below;", "p->awaited_below = 0;", 100, "--defaults"),
    ("outdated-replica-rejoins", "src/broker/node/fetch/read.c", "x->purge_point = p->purge_point;", "x->purge_point = 0;", 30, "--damaged"),
    ("lost-start-spreads", "src/broker/core/log/inventory.c", "l->findings.lost_start = x->start;", "l->findings.lost_start = -1;", 120, "--damaged"),
    ("old-files-not-kept", "src/broker/node/host/repair.c", "bool again = x->unfinished ||", "bool again = true ||", 40, "--damaged"),
    ("start-checkpoint-believed", "src/broker/core/log/recover.c", "|| !l->cfg.tiered) o->start_offset", "|| !l->cfg.tiered) l->start_offset", 200, "--damaged"),
    ("impossible-epoch-wins", "src/broker/node/replica/log_ends.c", "if (end->last_epoch > p->leader_epoch) end->last_epoch = -1;", "end->last_epoch = log_last_epoch(l);", 40, "--damaged"),
    ("unrecorded-epoch-believed", "src/broker/core/log/recover.c", "!doubted && l->inventory.next_epoch > 0;", "false;", 60, "--damaged"),
    ("ruined-leader-awaited", "src/broker/core/ctl/elect.c", "!(led_ruined || alive(x, led))", "!alive(x, led)", 60, "--damaged"),
    ("epochs-believed", "src/broker/core/log/recover.c", "bool doubted = !log_inventory_has_epochs(l);", "bool doubted = false;", 100, "--damaged"),
    ("aborts-believed", "src/broker/core/log/txn_index.c", "x->known_crc >= 0 && crc != x->known_crc", "false", 20, "--damaged"),
    ("times-believed", "src/broker/core/part/scrub.c", "if (ended && (x->times_wrong", "if (ended && false && (x->times_wrong", 200, "--damaged"),
    ("idle-follower-unheard", "src/broker/core/part/replicas.c", "    part_note_presence(p);\n", "", 24, "--congested"),
    ("deletion-skips-followers", "src/broker/node/api/delete_records.c", "rc == 0 && low < t->offset", "false", 100, "--aging"),
    ("successor-revives-session", "src/broker/core/ctl/brokers.c", "x->succeeded ? x->doubted_ms : x->gone_ms", "x->gone_ms", 100, "--lasting"),
    ("recovery-trusts-isr", "src/broker/core/ctl/recovery.c", "by_length = recovery_compares_logs(im, p, lost);", "by_length = false;", 40, "--recover"),
    ("recovery-reuses-epochs", "src/broker/core/ctl/recovery.c", "p->leader_epoch + RECOVERY_EPOCH_LEAP", "p->leader_epoch", 40, "--recover"),
    ("leader-counts-alone", "src/broker/core/repl/isr.c", "if (r->in_sync || r->asked || joins) to", "if (joins && !r->in_sync) to", 40),
    ("gone-before-it-is-told", "src/broker/core/repl/isr.c", "if (r->in_sync || r->asked || joins) to", "if ((s->asking ? r->asked : r->in_sync) || joins) to", 400),
    ("cache-outlives-truncation", "src/broker/core/part/replicas.c", """    if (rc == 0 && (rc = log_cut(l, offset)) != 0) return interrupted(p, offset, false, rc);
    if (rc == 0) rc = reopen(p, offset);
""", """    uint64_t newest = log_active_segment(l)->recent.newest;
    if (rc == 0 && (rc = log_cut(l, offset)) != 0) return interrupted(p, offset, false, rc);
    if (rc == 0) rc = reopen(p, offset);
    log_active_segment(p->log)->recent.newest = newest;
""", 80),
    ("logs-not-compared", "src/broker/node/fetch/read.c", "if (epoch < x->want->last_epoch || end < x->want->offset) {", "if (false) {", 40),
    ("votes-for-everybody", "src/broker/core/raft/role.c", "if (r->election.voted.id >= 0) return raft_key_fits(&r->election.voted, &q->from);", "", 400),
    ("snapshot-too-early", "src/broker/node/controller/controller_snapshot.c", "(!c->kraft || kraft_applied(c->zero) == log_end_offset(c->log))", "true", 200),
    ("producers-of-no-room", "src/broker/core/part/replicas.c", "    for (; c->n && c->v[c->n - 1].offset >= log_end_offset(p->log); c->n--)", "    for (; false; c->n--)", 400),
    ("last-leader-elected", "src/broker/core/ctl/elect.c", "x->replicas.n == 1 || !elect_reports_ends(x->e->im, led)", "x->replicas.n", 40, "--scenario=double-crash"),
    ("session-ignored", "src/broker/core/part/replicas.c", "now < p->home->session_ends_ns", "true", 40, "--scenario=deposed-alone"),
    ("late-fetch-confirms", "src/broker/core/part/replicas.c", "made_after_ns + ps->confirm_ns", "made_after_ns + now", 8, "--scenario=sleepers"),
    ("lapse-forgotten", "src/broker/node/membership/lifecycle.c", "if (!l->lapsed) renew(l);", "if (l->granted_ns) renew(l);", 40, "--scenario=deposed-alone"),
    ("quota-slows-nodes", "src/broker/node/api/from_node.c", "api_is_node(r)) conn_set_internal(c);", "!api_is_node(r)) conn_set_internal(c);", 40),
    ("follower-outruns-its-copy", "src/broker/core/part/replicas.c", "records.n && p->holding", "false", 16, "--heal"),
    ("away-for-ever", "src/broker/node/heal/healer.c", "if (w->away) b->state = BALANCE_LEAVING;", "", 8, "--heal"),
    ("join-not-noticed", "src/broker/node/heal/healer.c", "h->level_due |= open && !w->open;", "", 8, "--heal"),
    ("crashed-not-awaited", "src/broker/core/ctl/elect.c", "had_all && elect_reports_ends(x->e->im, id)", "had_all && id < 0", 40, "--scenario=double-crash"),
]

"""The same for runs of a share group."""
SHARE_MUTANTS = [
    ("accepted-before-it-is-stored", "src/broker/node/queue/queue.c", "a->err || a->change <= q->window.saved", "true", 80),
    ("locks-never-expire", "src/broker/core/share/window.c", "(r->member == member || r->until_ms <= now_ms)", "(r->member == member || now_ms < 0)", 80),
    ("locks-last-for-days", "src/broker/core/share/window.c", "r->until_ms = t->now_ms + w->rules.lock_ms;", "r->until_ms = t->now_ms + 1000000000;", 80),
    ("gaps-taken-for-done", "src/broker/core/share/window.c", "window_extend(w, r.first);", "window_skip(w, w->end, r.first - 1);", 80),
    ("deliveries-forgotten", "src/broker/core/share/window.c", ".deliveries = b->delivery_count", ".deliveries = 0", 80),
    ("updates-not-loaded", "src/broker/core/share/share_coordinator.c", "return e ? update_load(", "return false ? update_load(", 80),
    ("state-cut-too-far", "src/broker/core/share/share_coordinator.c", "needed = min_i64(needed, e->offset);", "", 200),
    ("dead-letter-not-retried", "src/broker/node/queue/dead_letters.c", "(!err || refused) && ", "", 200),
    ("progress-ahead-of-the-log", "src/broker/node/queue/queue.c", "if (!p->isr && p->home->sync", "if (false && p->home->sync", 400),
    ("start-by-old-settings", "src/broker/node/queue/queue.c", "QUEUE_PLACING : QUEUE_AT_BARRIER", "QUEUE_PLACING : QUEUE_PLACING", 40, "--cluster"),
    ("lease-ignored", "src/broker/node/queue/queue.c", "return !p->isr || os_mono_ms", "return p || os_mono_ms", 200, "--scenario=sleepers"),
]

"""The same for runs of a mirror."""
MIRROR_MUTANTS = [
    ("moved-copy-seems-current", "src/broker/node/mirror/copy.c", "import_current_ms(&l->b->image, p->topic_id, p->index, end)", "os_wall_ms(l->b->shard->os)", 8),
    ("last-copy-erased", "src/broker/node/mirror/copy.c", "return offset >= 0 && offset <=", "return false && offset <=", 8),
    ("source-truncation-unseen", "src/broker/node/mirror/copy.c", "resumes ? -1 : c->asked_epoch, last);", "-1, last);", 48),
    ("doubt-dropped", "src/kafka/client/cursor_step.c", "    c->doubted = true;\n    if (cursor_follows_mark(c)) c->epoch = c->mark.epoch;\n    if (cursor_reads(c)) c->step = CURSOR_CHECKING;\n",
     "    c->mark.offset = -1;\n", 48),
    ("imported-producers-remembered", "src/broker/core/part/producers.c", "    if (!p->own_epoch) return false;\n", "    if (p) return false;\n", 8),
    ("imported-transactions-stay-open", "src/broker/core/part/import.c", "while (rc == 0 && (e = producers_first_imported(", "while (rc != 0 && (e = producers_first_imported(", 48),
    ("promoted-while-behind", "src/broker/node/mirror/plan.c", "x->source_end < 0 || at->end_offset != x->source_end", "x->source_end < 0", 200),
    ("promoted-within-a-transaction", "src/broker/node/mirror/plan.c", "at->stable_offset < at->high_watermark", "false", 48),
    ("group-skips-a-record", "src/broker/node/mirror/plan_groups.c", ".start = at->start_offset,", ".start = at->high_watermark + 1,", 8),
]


"""The same for runs with tiered storage. A number is that of the bug in Apache Kafka."""
TIER_MUTANTS = [
    ("20961-epochs-not-moved", "src/broker/core/log/copy.c", "    log_epochs_take(l, &c->epochs);", "    strbuf_printf(&c->epochs, \"0\\n1\\n0 0\\n\");", 24, "--heal"),
    ("remote-aborts-unseen", "src/broker/node/tier/reader.c", "if (t->first_offset < to) aborted_txns_push(out, t);", "(void)out;", 16),
]
AGING_MUTANTS = [
    ("20732-bytes-counted-twice", "src/broker/node/tier/plan.c", "chain_next(v, &x);) bytes += x.bytes;", "chain_next(v, &x);) bytes += x.bytes + (x.end == v->local_start_offset) * v->local_bytes;", 16),
    ("15351-start-not-recovered", "src/broker/node/tier/step.c", "if (current) raise_start(p, tier_recovered_start(&v),", "if (current) raise_start(p, 0 * tier_recovered_start(&v),", 64, "--scenario=forgotten-start"),
    ("15352-deleted-before-the-start-moves", "src/broker/node/tier/plan.c", "if (s->end_offset < v->start_offset) return true;", "if (s->start_offset <= v->start_offset && s->end_offset < v->local_start_offset) return true;", 8),
    ("16073-out-of-range-beside-a-deletion", "src/broker/core/part/read.c", "while (part_is_remote(p, r.offset)) {", "while (part_is_remote(p, r.offset) && r.offset + 1 != log_local_start_offset(p->log)) {", 8),
    ("16511-segments-of-old-epochs-stay", "src/broker/node/tier/plan.c", "if (s->end_offset < v->start_offset) return true;", "if (s->end_offset < v->start_offset) return !v->epochs_n || s->epoch >= v->epochs[0].epoch;", 48),
    ("17062-unfinished-copies-serve", "src/broker/node/tier/plan.c", "s->state == TIERED_COPY_FINISHED && i-- > 0;", "s->state != TIERED_DELETE_STARTED && i-- > 0;", 16),
    ("17428-unfinished-copies-stay", "src/broker/node/tier/plan.c", "return !own || !uuid_eq(*own, s->id);", "return own && !own;", 8),
    ("20019-fetch-too-large", "src/broker/node/tier/reader.c", "from.pos + min_i64(r->max_bytes, INT32_MAX));", "INT32_MAX);", 8),
    ("deleted-topic-stays", "src/broker/node/tier/removal.c", "return !t || !conf.remote_storage_enable;", "return t && !conf.remote_storage_enable;", 16),
    ("deletion-not-remembered", "src/broker/node/tier/tiering.c", "        b->tiered_deleted[b->tiered_deleted_n++] = t->id;\n", "", 16),
    ("deleted-before-it-is-uploaded", "src/broker/node/tier/step.c", "if (tier_covered_to(&v, v.local_start_offset) < end || end", "if (end", 8),
    ("foreign-records-served", "src/broker/node/tier/plan.c", "if (low && v->epochs[low - 1].epoch != epoch) return -1;", "if (low) return v->end_offset;", 200, "--scenario=rival-uploads"),
    ("late-put-forgotten", "src/broker/node/tier/plan.c", "return s->copied_ms < now_ms - TIER_LATE_MS;", "return s->copied_ms < now_ms;", 16),
]

"""Bugs that moldau once had, each with the scenario that must find it again."""
REGRESSIONS = [
    ("lookup-ends-with-its-call", "src/kafka/client/peer.c", "if (p->state != PEER_READY) setup_outlasts(p, call);", "if (p->state == PEER_PAUSED) setup_outlasts(p, call);", 4, "--scenario=slow-lookups"),
    ("lost-leader-awaited", "src/broker/node/membership/lifecycle.c", "silent |= unheard || now - l->answered_ms >= UNANSWERED_MS;", "", 16, "--scenario=stop-all"),
    ("clean-without-opening", "src/broker/node/server/last_run.c", "return all || !sv->conf.is_broker;", "return true;", 24, "--scenario=early-stop"),
    ("late-election-confirms", "src/broker/core/part/replicas.c", "min_i64(now, p->home->session_ends_ns)", "now", 24, "--scenario=late-election"),
    ("fenced-broker-awaited", "src/broker/node/server/wiring.c", "    nodes_image_changed(b);\n", "", 16, "--scenario=lost-markers"),
    ("fenced-broker-asked", "src/broker/node/replica/nodes.c", "expire_if_fenced(b, &n->call);", "", 4, "--scenario=late-requests"),
    ("epochs-left-to-the-sync", "src/broker/core/part/sync.c", "    sync_return_epochs(p->syncer);\n", "", 8, "--scenario=overtaken-sync"),
    ("full-follower-stays-offline", "src/broker/core/part/replicas.c", "err_passes(rc) ? end : -1;", "-1;", 8, "--scenario=full-follower", "--share"),
    ("claimed-after-a-cut", "src/broker/core/part/replicas.c", "    return p->cut_offset >= 0;\n", "    return false;\n", 16, "--scenario=synced-orphans"),
    ("deleted-counts-as-synced", "src/broker/core/log/recover.c", "max_i64(o->recovery_point, 0)", "max_i64(o->recovery_point, l->start_offset)", 24, "--scenario=deleted-unsynced", "--share"),
    ("recovery-cut-not-synced", "src/broker/core/log/recover.c", "log_seg_truncate(s, size)", "os_ftruncate(l->os, s->fd, size)", 8, "--scenario=torn-tails"),
    ("compacted-gap-kept", "src/broker/core/log/recover.c", " && !is_ours && !(o->gaps_are_losses && base > o->gaps_up_to)", "", 8, "--scenario=compacted-gap"),
    ("replaced-leader-reports-gap", "src/broker/core/part/append.c", "resigning || !part_confirmed(p)", "false", 16, "--scenario=stale-producers"),
    ("full-leader-reports-gap", "src/broker/core/part/append.c", "resigning || !part_confirmed(p)", "!part_confirmed(p)", 24, "--scenario=stale-producers"),
    ("walk-follows-poked-partition", "src/broker/node/tier/feed.c", """    list_splice(&left, due);
    while ((l = list_pop_front(&left)) != NULL) {
        struct tier_part *tp = LIST_ENTRY(l, struct tier_part, in_due);
        list_push_back(due, l);
""", """    LIST_FOREACH(at, due) {
        struct tier_part *tp = LIST_ENTRY(l = at, struct tier_part, in_due);
""", 48, "--scenario=queued-uploads", "--tiers"),
]

"""Bugs that break an invariant which the broker asserts itself."""
ASSERTED_MUTANTS = [
    ("stale-step-emits", "src/broker/node/tier/feed.c", "tier_step(tp, false);", "tier_step(tp, true);", 40, "--aging"),
    ("anchor-not-awaited", "src/broker/node/tier/step.c", "&& is_anchored(tp, p)) {", "&& (is_anchored(tp, p) || p)) {", 8, "--aging"),
    ("recheck-skipped", "src/kafka/client/cursor_step.c", "return c->step == CURSOR_CHECKING ? check_step", "return false ? check_step",
     16, "--mirror"),
    ("levelled-during-a-restart", "src/broker/node/heal/healer.c", "r->goals.level &= w->active || w->away;", "", 16, "--heal"),
]

"""These are planted without the assertions of their file, which would fire before the simulator's own check is put to the test."""
UNASSERTED = {"away-for-ever", "group-skips-a-record", "15352-deleted-before-the-start-moves", "17062-unfinished-copies-serve",
              "deleted-before-it-is-uploaded"}

"""Only these may be found by hanging the broker. A run counts as hung after so many seconds of CPU time."""
HANG_CPU_S = {"walk-follows-poked-partition": 10}

BY_NAME = {m[0]: (*m[1:], *options) for group, *options in (
    (MUTANTS,), (CLUSTER_MUTANTS, "--cluster"), (SHARE_MUTANTS, "--share"), (MIRROR_MUTANTS, "--mirror"), (TIER_MUTANTS, "--tiers"),
    (AGING_MUTANTS, "--aging"), (REGRESSIONS,), (ASSERTED_MUTANTS,)) for m in group}
