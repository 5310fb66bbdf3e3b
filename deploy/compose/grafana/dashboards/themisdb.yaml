apiVersion: 1
providers:
  - { name: ThemisDB, type: file, options: { path: /dashboards } }
