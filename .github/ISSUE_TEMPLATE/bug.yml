name: Something is wrong
description: An error, a wrong result, or a run that stands still
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        This issue is public. Leave out invitations, keys and rows of real data. Report a hole in security or privacy as
        SECURITY.md says.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: The commands, and what your data look like. Best are steps that work with the data in `data/`.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: What the command printed. For a run, add what `coppice run status` prints.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version and system
      description: What `coppice --version` prints, your system, and whether you use an archive, a clone, Docker or Kubernetes.
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: The end of coppice.log
      description: It is in the directory of the demo, the host or the partner. Read it first; it may quote your data.
      render: text
