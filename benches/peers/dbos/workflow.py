"""Prints the seconds that one caller waits for a DBOS workflow of three empty steps.

The benchmark `commits` runs this with a PostgreSQL URL in STORE and a schema as the argument.
Like its own figures, the result is the median of three one-second rounds after a warm-up.
"""

import os
import statistics
import sys
import time
from dataclasses import dataclass

from dbos import DBOS

STEPS = 3
ROUNDS = 3
PERIOD_SECONDS = 1.0


@dataclass(frozen=True)
class Round:
    workflows: int
    seconds: float


@DBOS.step()
def step() -> int:
    return 1


@DBOS.workflow()
def workflow() -> int:
    return sum(step() for _ in range(STEPS))


def run_round() -> Round:
    began = time.perf_counter()
    workflows = 0
    while (seconds := time.perf_counter() - began) < PERIOD_SECONDS:
        if (result := workflow()) != STEPS:
            raise RuntimeError(f"a workflow returned {result}")
        workflows += 1
    return Round(workflows, seconds)


def main(url: str, schema: str) -> None:
    DBOS(
        config={
            "name": "bench",
            "system_database_url": url.replace("postgres://", "postgresql://", 1),
            "dbos_system_schema": schema,
            "log_level": "ERROR",
        }
    )
    DBOS.launch()
    try:
        warm_up = run_round()
        rounds = [run_round() for _ in range(ROUNDS)]
        stored = len(DBOS.list_workflows(status="SUCCESS"))
    finally:
        DBOS.destroy()
    completed = sum(each.workflows for each in [warm_up, *rounds])
    if stored != completed:
        raise RuntimeError(f"{completed} workflows completed, but {stored} are stored")
    print(statistics.median(each.seconds / each.workflows for each in rounds))


if __name__ == "__main__":
    main(os.environ["STORE"], sys.argv[1])
