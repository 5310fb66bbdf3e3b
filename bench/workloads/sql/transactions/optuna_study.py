"""Runs trials of Optuna on a database: `optuna_study.py URL SECONDS` prints their number."""

import sys
import time

import optuna

TRIALS_PER_STUDY = 20


def objective(trial):
    x = trial.suggest_float("x", -10, 10)
    layers = trial.suggest_int("layers", 1, 8)
    for step in range(3):
        trial.report(x * x / (step + 1), step)
    return x * x + layers


optuna.logging.set_verbosity(optuna.logging.ERROR)
storage = optuna.storages.RDBStorage("postgresql+psycopg:" + sys.argv[1].split(":", 1)[1])
end = time.monotonic() + float(sys.argv[2])
trials = 0
while time.monotonic() < end:
    study = optuna.create_study(storage=storage, sampler=optuna.samplers.RandomSampler(1))
    study.optimize(objective, n_trials=TRIALS_PER_STUDY)
    trials += TRIALS_PER_STUDY
print(trials)
