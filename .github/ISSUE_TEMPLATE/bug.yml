name: Bug report
description: A wrong result, a crash, an unexpected error, or a performance problem.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Do not report security vulnerabilities here. Follow SECURITY.md instead.
  - type: textarea
    attributes:
      label: What happened, and what did you expect?
      description: Include the error code and message, if there is one.
    validations: { required: true }
  - type: textarea
    attributes:
      label: Steps to reproduce
      description: The smallest data set and query that show the problem. For a simulator failure, give the seed.
    validations: { required: true }
  - type: input
    attributes:
      label: Versions
      description: ThemisDB version or commit, Node.js version, operating system and SDK.
    validations: { required: true }
  - type: dropdown
    attributes:
      label: Deployment
      options: [Embedded, Single server, Cluster with one shard, Cluster with several shards]
  - type: textarea
    attributes:
      label: Logs and query plan
      description: Remove passwords, access tokens and personal data first.
      render: text
