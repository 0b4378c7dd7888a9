"""Ways to run flower_app.py besides Flower's own commands.

    simulation            ten clients in Flower's simulation engine, with a worker per core
    direct ADDRESS        the same through the deprecated start_server, which needs no Ray
    node ADDRESS CA.pem   replaces a SuperNode: keeps the app loaded, and polls often. Uses Flower's private functions
"""

import functools
import multiprocessing
import os
import socket
import sys
import threading
import time

import flower_training  # noqa: F401  loads PyTorch once, before processes fork
import flwr
from flower_app import CONFIG, POLL_SECONDS, QUICK_RETRIES, Adam, Client, client
from flwr.supercore.inflatable.inflatable_object import get_all_nested_objects, get_object_tree, no_object_id_recompute
from flwr.supercore.inflatable.inflatable_utils import pull_and_inflate_object_from_tree, push_objects

CLIENTS = 10


def simulation():
    strategy = Adam(CLIENTS)
    components = flwr.server.ServerAppComponents(strategy=strategy, config=CONFIG)
    flwr.simulation.run_simulation(
        flwr.server.ServerApp(server_fn=lambda context: components),
        flwr.client.ClientApp(lambda context: Client(context.node_config["partition-id"], CLIENTS).to_client()),
        CLIENTS,
        backend_config={"client_resources": {"num_cpus": 1, "num_gpus": 0}, "init_args": {"include_dashboard": False}},
    )
    print("bytes", strategy.bytes)


def direct(address):
    """A process per core, because threads would share Python's interpreter lock."""
    cores = min(CLIENTS, len(os.sched_getaffinity(0)))
    for core in range(cores):
        multiprocessing.get_context("fork").Process(target=connect, args=(address, range(core, CLIENTS, cores))).start()
    strategy = Adam(CLIENTS)
    flwr.server.start_server(server_address=address, config=CONFIG, strategy=strategy)
    print("bytes", strategy.bytes)


def connect(address, shares):
    host, port = address.split(":")
    with socket.socket() as probe:
        while probe.connect_ex((host, int(port))):
            time.sleep(POLL_SECONDS)
    threads = []
    for share in shares:
        options = {"server_address": address, "client": Client(share, CLIENTS).to_client()}
        threads.append(threading.Thread(target=flwr.client.start_client, kwargs=options))
        threads[-1].start()
    for thread in threads:
        thread.join()  # once this function returns, Python refuses the clients' futures


def node(address, certificate):
    from flwr.supernode.start_client_internal import _init_connection

    with _init_connection(address, False, certificate) as (me, receive, send, _, _, *calls):
        print("SuperNode ID:", me)
        context = flwr.common.Context(0, me, {}, flwr.common.RecordDict(), {})
        while True:
            while not (received := receive()):
                time.sleep(POLL_SECONDS)
            head, tree = received
            pull, push, confirm = (functools.partial(call, head.metadata.run_id) for call in calls)
            message = pull_and_inflate_object_from_tree(tree, pull, confirm, **QUICK_RETRIES)
            vars(message.metadata)["_message_id"] = tree.object_id
            reply = client(message, context)
            with no_object_id_recompute():
                vars(reply.metadata)["_message_id"] = reply.object_id
                wanted, session = send(reply, get_object_tree(reply), 0)
                push_objects(get_all_nested_objects(reply), functools.partial(push, session), object_ids_to_push=wanted)


if __name__ == "__main__":
    {"simulation": simulation, "direct": direct, "node": node}[sys.argv[1]](*sys.argv[2:])
