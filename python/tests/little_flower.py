"""What the tests use of Flower, for machines that do not have it."""

from types import SimpleNamespace

Context = SimpleNamespace
ArrayRecord, ConfigRecord, MetricRecord = (type(name, (dict,), {}) for name in ("Arrays", "Config", "Metrics"))


class Array:
    def __init__(self, values):
        self.numpy = values.copy


class RecordDict(dict):
    def __getattr__(self, name):
        kind = {"array_records": ArrayRecord, "config_records": ConfigRecord, "metric_records": MetricRecord}[name]
        return {key: record for key, record in self.items() if isinstance(record, kind)}


class Message:
    def __init__(self, content, dst_node_id=None, message_type=None, reply_to=None):
        self.content, self.kind = content, message_type

    def has_error(self):
        return False


class ClientApp:
    def __init__(self):
        self._registered_funcs = {}

    def train(self):
        return lambda function: self._registered_funcs.setdefault("train.default", function)

    def evaluate(self):
        return lambda function: self._registered_funcs.setdefault("evaluate.default", function)

    def __call__(self, message, context):
        return self._registered_funcs[f"{message.kind}.default"](message, context)
