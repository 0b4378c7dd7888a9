"""Trains on FEMNIST through a host and three partners with limited heaps. Needs pyarrow and Pillow.

    python tests/benchmarks/memory.py FEMNIST PARTNER_MIB HOST_MIB "OPTIONS"

FEMNIST holds train.parquet and test.parquet, as in docs/research.md. OPTIONS are those of 'run start',
such as "--model conv2 --density 0.006". It fails if a program lacks memory, or the audit does not pass.
The figures count until every partner has compared its model with training alone.
"""

import pathlib
import sys

from harness import OURS, PARTNERS, Trial, start_coalition
from sparse_start import ACCURACY, COMMON, deal

ROUNDS = "--rounds 8 --local-steps 100 --learning-rate 0.1 --set evaluation.patience=0"
SHORTAGE = r"OutOfMemoryError|run out of memory|give it more|not compared with training alone"


def heap(mebibytes, young):
    """Without a small young generation, Java would fill any heap that it may use."""
    return {"COPPICE_JAVA_OPTS": f"-Xmx{mebibytes}m -Xms48m -Xmn{young}m"}


def main(data, partner_heap, host_heap, options):
    with Trial() as trial:
        deal(pathlib.Path(data), trial.directory, PARTNERS)
        host, partners, _ = start_coalition(trial, OURS, [f"{name}.npz" for name in PARTNERS], "operator.npz",
                                            host_environment=heap(host_heap, 32),
                                            partner_environment=heap(partner_heap, 16))
        command = f"run start --run trial --watch --data operator.npz {COMMON} {ROUNDS} {options}"
        run = trial.start(OURS, *command.split())

        def have_all_compared():
            for program in host, *partners:
                if program.printed(SHORTAGE):
                    program.fail("lacks memory")
            if run.process.poll():
                run.fail("failed")
            return all(partner.printed("Against alone") for partner in partners)

        host.wait_until(have_all_compared, "has ended")
        print(f"{options}: accuracy {run.printed(ACCURACY)[-1][1][1]}")
        print("forecast:", *(match[0] for _, match in run.printed(r"(Each partner|The host) needs.*")), sep="\n  ")
        for role, programs in ("a partner", partners), ("the host", [host]):
            print(f"{role}: peak RSS {max(it.peak_rss() for it in programs):.0f} MB,"
                  f" {max(it.cpu_seconds() for it in programs):.0f} CPU seconds")
        trial.start(OURS, "audit", "verify", "trial", **heap(partner_heap, 16)).wait_for("is verified")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) == 5 else sys.exit(__doc__)
