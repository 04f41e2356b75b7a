"""Makes cases of the simulator's campaigns and planted bugs."""
import os
import re
import sys

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), d) for d in ("../lib", "../../sim")]
import mutants
import processes
import simulate
from broker import Suite

# Each kind of run, with its seconds under faults.
KINDS = dict.fromkeys(["", "--cluster", "--defaults", "--share", "--share --cluster", "--heal", "--mirror", "--backup", "--backup --cluster", "--tiers",
                       "--tiers --heal", "--tiers --share", "--aging"], 300) | {"--recover": 40, "--lasting": 10, "--congested": 10, "--damaged": 10}
REGRESSIONS = list(dict.fromkeys(" ".join(m[5:]) for m in mutants.REGRESSIONS))
SCENARIOS = ["--scenario=" + name for name in ("last-standing", "two-leaders", "restless", "rolling")]  # The others have planted bugs.
SCENARIOS = sorted({*SCENARIOS, *(options for m in mutants.BY_NAME.values() if "--scenario=" in (options := " ".join(m[4:])))})


class Simulations(Suite):
    def campaign(self, options, seeds, seconds, suffix="", **how):
        """Adds a case that is named after the options. seeds: the seeds, or how many from 1 on. how: as for simulate.campaign."""
        def case():
            passed, failed = simulate.campaign(range(1, seeds + 1) if isinstance(seeds, int) else seeds, seconds, options.split(), **how)
            assert passed and not failed, f"{failed} of {passed + failed} seeds failed"
        self.add("_".join(re.findall(r"\w+", f"{options or 'one broker'} {suffix}")), case)

    def planted(self, names, seconds):
        """Adds a case for each of these bugs of sim/mutants.py, which the simulator must find."""
        for name in names:
            def case(name=name):
                found, report = simulate.hunt(name, seconds)
                unexpected = [p for p in processes.problems() if p.splitlines()[-1] not in report]  # an assertion may find the bug
                assert found, report
                assert not unexpected, unexpected
                print(report, flush=True)
            self.add("finds_" + name.replace("-", "_"), case)


def bugs(*groups):
    return [m[0] for group in groups for m in group]
