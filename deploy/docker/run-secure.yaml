# The run that deploy/docker/secure.yml starts: like run.yaml, but only for these agents, each with its key.
run: digits-secure
seed: 1
rounds: 50
privacy: false

model:
  network: lenet5

agents:
  expected: 5
  quorum: 3
  deadline: 2m
  trusted-keys: trusted-keys.txt

training:
  local-steps: 20
  batch: 20
  learning-rate: 0.1

pruning:
  policy: prunefl
  reconfigure-every: 10

evaluation:
  every: 5
