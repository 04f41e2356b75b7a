/* What a node is given before its broker starts. What cannot be given is the end of the run. */
#ifndef MOLDAU_SIM_NODE_H
#define MOLDAU_SIM_NODE_H

#include "world.h"
#include "conf/conf.h"

/* Settings are pairs of name and value: any number of times after conf_init, then the end. */
void node_settings(struct conf *c, const char *const (*settings)[2], size_t n);
void node_settings_end(struct conf *c);
/* Its folder, as `moldau storage format` leaves it with one cluster id. */
void node_format(struct machine *m, int32_t id, const char *dir);
void node_format_in(struct machine *m, const char *cluster_id, int32_t id, const char *dir);

#endif
