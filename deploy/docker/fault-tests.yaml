# The run that deploy/docker/fault-tests starts for every fault.
# Rounds take a fifth of a second, so 200 of them last longer than any fault.
rounds: 200
privacy: false
model: {network: lenet5, input: [1, 28, 28], classes: 10}
agents:
  expected: 4
  quorum: 2
  deadline: 10s
training: {local-steps: 3, batch: 10}
pruning:
  policy: prunefl
  reconfigure-every: 5
  max-density: 0.3
evaluation: {every: 5}
checkpoint-every: 5
