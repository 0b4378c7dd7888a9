"""The work of `coppice demo` as an app of Flower 1.42. `side-by-side` starts it, and sets the environment."""

import importlib
import os
import time
import types

import numpy as np
from flwr.client import ClientApp, NumPyClient
from flwr.client.mod import secaggplus_mod
from flwr.common import bytes_to_ndarray, ndarray_to_bytes, ndarrays_to_parameters
from flwr.common.secure_aggregation.secaggplus_constants import RECORD_KEY_CONFIGS, Key
from flwr.server import LegacyContext, ServerApp, ServerConfig
from flwr.server.strategy import FedAdam
from flwr.server.workflow import DefaultWorkflow, SecAggPlusWorkflow
from flwr.supercore.inflatable.inflatable_utils import pull_objects
from flwr.superlink.grid import http_grid

ROUNDS = int(os.environ["ROUNDS"])
CONFIG = ServerConfig(num_rounds=ROUNDS)
POLL_SECONDS = 0.1
QUICK_RETRIES = {"initial_backoff": POLL_SECONDS, "backoff_cap": POLL_SECONDS}


def training():
    """Imported late: three of the four messages of SecAgg+ need no PyTorch."""
    return importlib.import_module("flower_training")


class Client(NumPyClient):
    """Trains on one share of the data. All clients count the same."""

    def __init__(self, share, shares):
        self.share, self.shares = share, shares

    def fit(self, parameters, config):
        rate = 0.1 * max(0.98, 0.05 ** (1 / ROUNDS)) ** config["round"]
        return training().train(parameters, self.share, self.shares, config["round"], rate), 1, {}


class Adam(FedAdam):
    """Coppice's server optimiser adam. It evaluates after the same rounds as Coppice."""

    def __init__(self, clients):
        super().__init__(
            min_fit_clients=clients,
            min_available_clients=clients,
            fraction_evaluate=0,
            on_fit_config_fn=lambda number: {"round": number - 1},
            initial_parameters=ndarrays_to_parameters(training().weights()),
            eta=0.03,
            tau=0.001,
        )
        self.bytes = 0

    def aggregate_fit(self, server_round, results, failures):
        if failures:
            raise RuntimeError(f"Clients failed in round {server_round - 1}: {failures}")
        super().aggregate_fit(10**6, results, failures)  # so late, FedAdam corrects no bias; Coppice never does
        self.current_weights = [array.astype(np.float32) for array in self.current_weights]  # else 64 bits travel
        model = ndarrays_to_parameters(self.current_weights)
        self.bytes += sum(len(tensor) for _, result in results for tensor in result.parameters.tensors + model.tensors)
        if server_round % 5 == 1 or server_round == ROUNDS:
            print(f"round {server_round - 1}: accuracy {training().accuracy(self.current_weights):.4f}", flush=True)
        return model, {}


def in_32_bits(message, context, call_next):
    """Halves the upload: SecAgg+ computes modulo 2^32, but sends 64 bits."""
    reply = call_next(message, context)
    record = reply.content[RECORD_KEY_CONFIGS]
    if arrays := record.get(Key.MASKED_PARAMETERS):
        record[Key.MASKED_PARAMETERS] = [ndarray_to_bytes(bytes_to_ndarray(it).astype(np.uint32)) for it in arrays]
    return reply


client = ClientApp(lambda context: Client(0, 1).to_client(), mods=[in_32_bits, secaggplus_mod])
server = ServerApp()


@server.main()
def private_run(grid, context):
    if context.run_config["patched"]:  # Flower has no settings for these waits of 3 s and 1 s
        http_grid.time = types.SimpleNamespace(time=time.time, sleep=lambda _: time.sleep(POLL_SECONDS))
        pull_objects.__kwdefaults__.update(QUICK_RETRIES)
    secure = SecAggPlusWorkflow(num_shares=3, reconstruction_threshold=2, max_weight=1)
    DefaultWorkflow(secure)(grid, LegacyContext(context, CONFIG, Adam(3)))
