# The run that deploy/docker/private.yml starts: like run.yaml, but with secure aggregation.
run: digits-private
seed: 1
rounds: 50

privacy:                  # nobody can read a single agent's update: docs/privacy.md
  partners: partners/partners.txt

model:
  network: lenet5

agents:
  expected: 6             # the run starts with this many; later agents join the next round
  quorum: 3
  deadline: 2m
  trusted-keys: partners/trusted-keys.txt

training:
  local-steps: 20
  batch: 20
  learning-rate: 0.1

pruning:
  density: 0.2            # the weights are untrained, so the policy probe starts sparse and grows

evaluation:
  every: 5
