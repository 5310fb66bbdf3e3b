name: Feature request
description: Something that ThemisDB cannot do, or that is harder than it should be.
labels: [enhancement]
body:
  - type: textarea
    attributes:
      label: What are you trying to do?
      description: Describe the use case, the data size and your current workaround.
    validations: { required: true }
  - type: textarea
    attributes:
      label: Proposed solution
      description: An example of the query, API call or setting that you would like to use.
