# The run that deploy/docker/private.yml starts: like run.yaml, but with secure aggregation.
run: digits-private
seed: 1
rounds: 50

privacy: true             # nobody can read a single partner's update: docs/privacy.md

model:
  network: lenet5

agents:
  deadline: 2m

training:
  local-steps: 20
  batch: 20
  learning-rate: 0.1

pruning:
  density: 0.2            # the weights are untrained, so the policy probe starts sparse and grows

evaluation:
  every: 5
