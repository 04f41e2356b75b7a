#include "part/subscription.h"

static struct part_view view_of(const struct part *p, const struct part_subscription *s)
{
    return (struct part_view){
        .log_start = log_start_offset(p->log),
        .high_watermark = p->high_watermark,
        .last_stable = part_last_stable_offset(p),
        .end = s->follower ? log_flushed_offset(p->log) : p->high_watermark,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->isr ? p->isr->partition_epoch : -1,
        .arrivals = s->remote ? p->arrivals : 0,
        .leads = part_leads(p),
        .hidden = p->cfg.hidden,
        .online = !p->doomed && !log_faulted(p->log),
    };
}

static bool view_continues(const struct part_view *was, const struct part_view *now)
{
    return now->online && now->end >= was->end && now->log_start == was->log_start &&
           now->leader_epoch == was->leader_epoch && now->partition_epoch == was->partition_epoch &&
           now->arrivals == was->arrivals && now->leads == was->leads && now->hidden == was->hidden;
}

static bool view_equals(const struct part_view *was, const struct part_view *now)
{
    return now->end == was->end && now->high_watermark == was->high_watermark &&
           now->last_stable == was->last_stable && view_continues(was, now);
}

void part_subscribe(struct part *p, struct part_subscription *s)
{
    ASSERT(!list_linked(&s->link));
    s->seen = view_of(p, s);
    s->part = p;
    if (s->presence) list_push_front(&p->subscriptions, &s->link);
    else list_push_back(&p->subscriptions, &s->link);
}

static void presence_note(const struct part_subscription *s)
{
    if (!s->presence || s->seen.leader_epoch != s->part->leader_epoch) return;
    isr_refetched(s->part->isr, s->presence->replica, s->seen.end, s->presence->fetched_ns);
    isr_heard(s->part->isr, s->presence->replica, s->presence->heard_ns);
}

void part_note_presence(const struct part *p)
{
    LIST_FOREACH(l, &p->subscriptions)
    {
        const struct part_subscription *s = LIST_ENTRY(l, struct part_subscription, link);
        if (!s->presence) break; /* those that have one come first */
        presence_note(s);
    }
}

void part_unsubscribe(struct part_subscription *s)
{
    if (list_linked(&s->link)) presence_note(s);
    list_remove(&s->link);
}

static void subscription_reset(struct part_subscription *s, const struct part *p)
{
    part_unsubscribe(s);
    s->changed(s, p, PART_RESET);
}

void part_publish(struct part *p)
{
    LIST_FOREACH(l, &p->subscriptions)
    {
        struct part_subscription *s = LIST_ENTRY(l, struct part_subscription, link);
        const struct part_view was = s->seen, now = view_of(p, s);
        if (view_equals(&was, &now)) continue;
        if (!view_continues(&was, &now)) {
            subscription_reset(s, p);
            continue;
        }
        presence_note(s);
        s->seen = now;
        s->changed(s, p, s->follower && now.end == was.end ? PART_COMMITTED : PART_GREW);
    }
}

void part_reset_subscriptions(struct part *p)
{
    LIST_FOREACH(l, &p->subscriptions) subscription_reset(LIST_ENTRY(l, struct part_subscription, link), p);
}

void part_check_subscriptions(const struct part *p)
{
    LIST_FOREACH(l, &p->subscriptions)
    {
        const struct part_subscription *s = LIST_ENTRY(l, struct part_subscription, link);
        const struct part_view now = view_of(p, s);
        ASSERT(view_equals(&s->seen, &now));
    }
}
