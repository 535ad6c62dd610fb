// Stored values from which the alarm follows.

import GrapevineCore

/// The stored value of an `AlarmEntity`, which states when it is next due.
///
/// ```swift
/// struct Letters: AlarmValue {
///   var times: [String: AlarmTime] = [:]
///   var dueAt: AlarmTime? { times.values.min() }
/// }
/// ```
///
/// Each save stores that time, and the handler runs for as long as the saved value is due. An optional, array, set or dictionary of such
/// values is due with its earliest element. A struct that contains such values must conform itself. An initial
/// value is not saved, and so rings only after the first update.
public protocol AlarmValue: StoredValue {
  /// When the handler is to run; nil for never. Compute it from the stored fields alone, and not from the clock.
  var dueAt: AlarmTime? { get }
}

/// Reads `dueAt` from values of any type.
package enum AlarmValues {
  /// Returns whether a type is an `AlarmValue`, or a container of such values.
  package static func includes(_ type: Any.Type) -> Bool {
    type is any AlarmValue.Type || (type as? any ValueContainer.Type).map { includes($0.elementType) } == true
  }

  static func dueAt(of value: Any) -> AlarmTime? {
    if let value = value as? any AlarmValue { return value.dueAt }
    return (value as? any ValueContainer)?.elements.compactMap(dueAt).min()
  }

  /// Refuses a struct that is no `AlarmValue`, and has one in a field.
  package static func refuseFields(of value: Any) throws(ConfigurationError) {
    guard !includes(type(of: value)), case let mirror = Mirror(reflecting: value),
      mirror.displayStyle == .struct
    else { return }
    for (name, field) in mirror.children {
      guard !includes(type(of: field)) else {
        throw ConfigurationError(
          description:
            "the field \(name ?? "") of \(type(of: value)) would never ring: conform the stored type to AlarmValue, and return the earliest dueAt of its fields"
        )
      }
      try refuseFields(of: field)
    }
  }

  /// Refuses the type for a job or an entity without a handler.
  package static func refuse(_ type: Any.Type) throws(ConfigurationError) {
    guard includes(type) else { return }
    throw ConfigurationError(
      description:
        "nothing would handle the dueAt of \(type): store it in an entity that conforms to AlarmEntity")
  }
}
