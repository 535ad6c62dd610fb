version: 1
builder:
  configs:
    - documentation_targets: [Grapevine, GrapevineSecurity, GrapevineStore]
