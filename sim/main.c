/* sim SEED [SECONDS] [--cluster | --heal | --mirror | --scenario=NAME] [--share] [--backup] [--tiers |
 * --aging] [-v]: one run, of one broker or of a cluster. Prints "ok SEED HASH steps=N" or "FAIL SEED HASH
 * why". */
#include "backups.h"
#include "cluster.h"
#include "mirror.h"
#include "tiers.h"
#include "work.h"
#include "work_share.h"
#include "world.h"
#include "base/logline.h"
#include "base/poison.h"

#include <stdio.h>
#include <stdlib.h>

#if POISONING
#include <sanitizer/lsan_interface.h>
#endif

int main(int argc, char **argv)
{
    struct work w = {.seconds = 600};
    int plain = 0;
    uint64_t seed = 0;
    bool several = false, mirrored = false;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "-v") == 0) world.verbose = true;
        else if (strcmp(argv[i], "--cluster") == 0) several = true;
        else if (strcmp(argv[i], "--mirror") == 0) mirrored = true;
        else if (strcmp(argv[i], "--share") == 0) sharing.on = true;
        else if (strcmp(argv[i], "--backup") == 0) backups_on = true;
        else if (strcmp(argv[i], "--tiers") == 0) several = tiers.on = true;
        else if (strcmp(argv[i], "--aging") == 0) several = tiers.on = tiers.alone = true;
        else if (strcmp(argv[i], "--recover") == 0) several = cluster_recovers = true;
        else if (strcmp(argv[i], "--lasting") == 0) several = cluster_endures = true;
        else if (strcmp(argv[i], "--congested") == 0) several = cluster_congested = true;
        else if (strcmp(argv[i], "--damaged") == 0) several = cluster_damaged = true;
        else if (strcmp(argv[i], "--defaults") == 0) several = cluster_defaults = true;
        else if (strcmp(argv[i], "--heal") == 0) several = cluster_healing = true;
        else if (strncmp(argv[i], "--scenario=", 11) == 0) {
            several = true;
            if (!doom_named(argv[i] + 11)) return 2;
        } else if (plain++ == 0) seed = strtoull(argv[i], NULL, 0);
        else w.seconds = strtoll(argv[i], NULL, 0);
    }
    if (!plain) return 2;
#if POISONING
    __lsan_disable(); /* a killed broker leaves its memory behind */
#endif
    logline_setup(world.verbose ? LOG_INFO : LOG_WARN, os_write_stderr, os_boot_wall_ms);
    world_init(seed);
    if (mirrored) mirror_run(w.seconds);
    else if (several) cluster_run(w.seconds);
    else work_run(&w);
    if (backups_on) backups_run();
    if (world.failed)
        printf("FAIL %llu %016llx at %.3f s: %s\n", (unsigned long long)seed, (unsigned long long)world.trace,
               (double)world.now_ns / 1e9, world.failure);
    else if (tiers.on)
        printf("ok %llu %016llx %llu faults of machines, %llu faults of stores\n", (unsigned long long)seed,
               (unsigned long long)world.trace, sharing.machine_faults, tiers.store_faults);
    else if (sharing.on)
        printf("ok %llu %016llx %llu deliveries, %llu faults of machines, %llu faults of members\n",
               (unsigned long long)seed, (unsigned long long)world.trace, sharing.deliveries,
               sharing.machine_faults, sharing.member_faults);
    else
        printf("ok %llu %016llx %llu steps, %.0f s\n", (unsigned long long)seed,
               (unsigned long long)world.trace, (unsigned long long)world.steps, (double)world.now_ns / 1e9);
    return world.failed;
}
