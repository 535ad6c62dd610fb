// Every table that is reproduced, in the order in which they are printed.

/// The papers' tables.
package enum PaperTables {
  /// All of them.
  package static let all: [PaperTable] =
    DemersTables.all + PushThenPullTable.all + scamp + [
      HyParViewTables.stable,
      HyParViewTables.crash,
      PlumtreeTables.all,
      DetectionTables.detection,
      LoadTables.load,
      LoadTables.falsePositives,
      LifeguardTable.all,
    ] + EnduranceTables.all + [
      ScaleTables.cost,
      ScaleTables.scale,
    ] + GrowthTables.all + [
      ReconciliationTable.all,
      LargeTable.all,
    ]
}
