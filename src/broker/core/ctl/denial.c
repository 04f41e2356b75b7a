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
        admits |= controller_default(controllers[i]) == DENIAL_ADMITS;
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
