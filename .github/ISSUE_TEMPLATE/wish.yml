name: Something is missing
description: What you want to do and cannot, or what the docs do not answer
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do?
      description: Your data, your partners, and where the model will run. `docs/limits.md` may know a way already.
    validations:
      required: true
  - type: textarea
    id: obstacle
    attributes:
      label: What stops you, and what do you do instead?
