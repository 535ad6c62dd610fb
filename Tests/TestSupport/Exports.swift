// Tests that import this module also see TestBasics.

@_exported import TestBasics
