# The run that docker-compose.yml starts: LeNet-5 on 12,000 handwritten digits, pruned while it
# trains. 'coppice run example' prints all settings, and docs/runs.md explains them.
run: digits
seed: 1
rounds: 50

privacy: false            # everybody who reads the log can read every update

model:
  network: lenet5

agents:
  expected: 6             # the run starts with this many; later agents join the next round
  quorum: 3
  deadline: 2m            # the first round is slow, because all programs are still starting

training:
  local-steps: 20
  batch: 20
  learning-rate: 0.1

pruning:
  policy: prunefl
  reconfigure-every: 10

evaluation:
  every: 5
