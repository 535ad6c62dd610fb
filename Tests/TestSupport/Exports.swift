// Tests that import this module also see GrapevineTesting and TestBasics.

@_exported import GrapevineTesting
@_exported import TestBasics
