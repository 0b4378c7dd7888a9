apiVersion: 1
providers:
  - name: coppice
    folder: Coppice
    type: file
    disableDeletion: true
    allowUiUpdates: false
    updateIntervalSeconds: 30
    options:
      path: /var/lib/coppice-dashboards
