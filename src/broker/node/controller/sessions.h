/* The sessions of brokers, as far as other rooms need them. */
#ifndef MOLDAU_CONTROLLER_SESSIONS_H
#define MOLDAU_CONTROLLER_SESSIONS_H

struct broker;

/* On the active controller: gives every unfenced broker a new session, as after an election. */
void controller_sessions_renew(struct broker *zero);

#endif
