version: 1
builder:
  configs:
    - documentation_targets: [Grapevine, GrapevineActors, GrapevineTesting, GrapevineSecurity, GrapevineStore]
