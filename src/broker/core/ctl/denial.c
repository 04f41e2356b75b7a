#include "ctl/denial.h"
#include "base/props.h"
#include "kp/metadata_records.h"

#include <stdlib.h>

enum denial denial_in_file(const struct conf *conf)
{
    bool denies = *conf_str(conf, CONF_AUTHORIZER_CLASS_NAME) &&
                  !java_says(conf_extra(conf, "allow.everyone.if.no.acl.found"), "true");
    return denies ? DENIAL_DENIES : DENIAL_ADMITS;
}

static int broker_default(const struct image_broker *b)
{
    return image_broker_range(b, slice_cstr(DENIAL_FEATURE)).max;
}

static int controller_default(const struct image_fact *f)
{
    return image_controller_range(f, slice_cstr(DENIAL_FEATURE)).max;
}

/* A controller that has become a plain broker keeps its old registration, which nothing renews. A node with
 * both roles registers the same default for each. */
static bool is_denying_broker(const struct image *im, const struct image_fact *controller)
{
    const struct image_broker *b = image_broker(im, (int32_t)load_be32(controller->bytes));
    return b && broker_default(b) == DENIAL_DENIES;
}

bool denial_binds(const struct image *im, int32_t node_id, bool is_broker)
{
    const struct image_broker *b = is_broker ? image_broker(im, node_id) : NULL;
    const struct image_fact *f = image_controller(im, node_id);
    if (b ? broker_default(b) != DENIAL_DENIES : f && controller_default(f) != DENIAL_DENIES) return false;

    bool denies = false, admits = false;
    for (int i = 0; i < im->brokers_n; i++) {
        /* Controllers do not register before MV_CONTROLLERS, so the brokers alone would stop them all. */
        denies |= is_broker && broker_default(&im->brokers[i]) == DENIAL_DENIES;
        admits |= broker_default(&im->brokers[i]) == DENIAL_ADMITS;
    }

    int n;
    struct image_fact **controllers = image_facts(im, IMAGE_CONTROLLER, &n);
    for (int i = 0; i < n; i++) {
        denies |= controller_default(controllers[i]) == DENIAL_DENIES;
        admits |=
            controller_default(controllers[i]) == DENIAL_ADMITS && !is_denying_broker(im, controllers[i]);
    }
    free(controllers);
    return denies && !admits;
}

void denial_note(struct image *im, struct slice record)
{
    struct kp_reader in = kp_reader_of(record);
    char why[IMAGE_WHY_BYTES];
    (void)kp_read_uvarint(&in);
    uint32_t type = kp_read_uvarint(&in);
    if (type == KP_REGISTER_BROKER_RECORD_KEY || type == KP_UNREGISTER_BROKER_RECORD_KEY ||
        type == KP_REGISTER_CONTROLLER_RECORD_KEY || type == KP_UNREGISTER_CONTROLLER_RECORD_KEY)
        (void)!image_apply(im, record, 0, why); /* loading the metadata reports a bad record */
}
