// What the files in Tests/Released contain, for each release.

import GrapevineCore
import Testing

@testable import Grapevine

extension ReleasedFilesTests {
  /// The content of the files of one release, where that differs between releases.
  struct Release: Sendable, CustomTestStringConvertible {
    /// The commit, after which the directory is named.
    let commit: String
    /// The earlier format of tuples.sqlite that is converted; nil for the present one.
    let upgradedFrom: Int?
    /// The versions of the tuples, by key.
    let versions: [String: String]
    /// What the stopped and the killed agent knew of removals.
    let stoppedHistory, killedHistory: TupleHistory
    /// The members by their names, and the unnamed one.
    let greenfinch, unnamed, jackdaw: MemberID
    /// The members that the killed agent knew, in order: the last number of each address, and the incarnation.
    let incarnations: [(number: UInt32, incarnation: UInt32)]
    /// The messages that the stopped and the killed agent took; nil for an agent that keeps none.
    let messages: [String: TakenMessages]?
    /// The members that the stopped agent noted as failed.
    var gone: [GoneMember] = []
    let keys: [String]
    let identity: String

    var testDescription: String { commit }

    func path(_ name: String) -> String { "\(commit)/\(name)" }
  }

  static let releases = [
    Release(
      commit: "1868684", upgradedFrom: 1,
      versions: [
        "binary": "1763055396303.0@dc5576ce4f92bab7",
        "empty": "1763055396234.0@dc5576ce4f92bab7",
        "ephemeral": "1763055396311.0@9f735ef162b417d1",
        "expiring": "1763055396282.0@dc5576ce4f92bab7",
        "first": "1763055457803.0@0703e0116fdf8f99",
        "long": "1763055396292.0@dc5576ce4f92bab7",
        "removed": "1763055456346.0@dc5576ce4f92bab7",
        "replaced": "1763055396273.0@dc5576ce4f92bab7",
        "schlüssel": "1763055396318.0@9f735ef162b417d1",
        "second": "1763055457826.0@0703e0116fdf8f99",
        "text": "1763055396216.0@dc5576ce4f92bab7",
        "third": "1763055457837.0@0703e0116fdf8f99",
      ],
      stoppedHistory: TupleHistory(sharedAt: TupleClock(bits: 115_543_599_100_526_592)),
      killedHistory: TupleHistory(), greenfinch: MemberID(0x9f73_5ef1_62b4_17d1),
      unnamed: MemberID(0xe720_9c32_fe18_5014), jackdaw: MemberID(0x9875_e17a_59bc_f519),
      incarnations: [(2, 1), (3, 1)],
      messages: nil, keys: ["4382e1cb", "a7c9092a"],
      identity: "21ce43a8537fdef691107b45e4a3d70c5e907d3d8b67a370bfa8c012b184514e"),
    Release(
      commit: "9acde2a", upgradedFrom: nil,
      versions: [
        "binary": "1763425051754.0@714be380912dee3b",
        "empty": "1763425051676.0@714be380912dee3b",
        "ephemeral": "1763425051770.0@24f6907dd632eb3b",
        "expiring": "1763425051727.0@714be380912dee3b",
        "first": "1763425114693.0@aecb1d307daf5caa",
        "long": "1763425051741.0@714be380912dee3b",
        "removed": "1763425111901.0@714be380912dee3b",
        "replaced": "1763425051713.0@714be380912dee3b",
        "schlüssel": "1763425051776.0@24f6907dd632eb3b",
        "second": "1763425114737.0@aecb1d307daf5caa",
        "text": "1763425051661.0@714be380912dee3b",
        "third": "1763425114757.0@aecb1d307daf5caa",
      ],
      stoppedHistory: TupleHistory(sharedAt: TupleClock(bits: 115_567_824_154_263_552)),
      killedHistory: TupleHistory(), greenfinch: MemberID(0x24f6_907d_d632_eb3b),
      unnamed: MemberID(0xb460_9419_934e_7102), jackdaw: MemberID(0xa5ee_ca69_9073_aeab),
      incarnations: [(2, 2), (3, 1)],
      messages: [
        "stopped": taken((0x714b_e380_912d_ee3b, 9), (0x24f6_907d_d632_eb3b, 5), (0xb460_9419_934e_7102, 1)),
        "killed": taken(
          (0xaecb_1d30_7daf_5caa, 3), (0x1029_d55f_155e_f1d9, 2), (0x714b_e380_912d_ee3b, 9),
          (0xb460_9419_934e_7102, 1), (0x24f6_907d_d632_eb3b, 6)),
      ],
      keys: ["a2c9be56", "9206c1a9"],
      identity: "c3c0e14e60a573a2e9d2080ef8195b220bf1e9d46b9544018cc2246296a88f8a"),
    Release(
      commit: "3072f1b5", upgradedFrom: nil,
      versions: [
        "binary": "1763720343619.0@7d506f37a92ffd83",
        "empty": "1763720343560.0@7d506f37a92ffd83",
        "ephemeral": "1763720343645.0@9abd274db569a852",
        "expiring": "1763720343587.0@7d506f37a92ffd83",
        "first": "1763720405108.0@061c9bd6fc7b3f15",
        "long": "1763720343596.0@7d506f37a92ffd83",
        "removed": "1763720403725.0@7d506f37a92ffd83",
        "replaced": "1763720343583.0@7d506f37a92ffd83",
        "schlüssel": "1763720343651.0@9abd274db569a852",
        "second": "1763720405115.0@061c9bd6fc7b3f15",
        "text": "1763720343552.0@7d506f37a92ffd83",
        "third": "1763720405119.0@061c9bd6fc7b3f15",
      ],
      stoppedHistory: TupleHistory(
        sharedAt: TupleClock(bits: 115_587_180_452_315_136),
        sharedSince: TupleClock(bits: 115_587_176_397_930_496), doubt: 86_398_985),
      killedHistory: TupleHistory(
        sharedAt: TupleClock(bits: 115_587_180_463_194_112),
        sharedSince: TupleClock(bits: 115_587_176_397_930_496), doubt: 86_399_782),
      greenfinch: MemberID(0x9abd_274d_b569_a852), unnamed: MemberID(0x27bd_fc49_f916_58ed),
      jackdaw: MemberID(0xe9fd_b9b0_d689_ae9d), incarnations: [(2, 2), (3, 1)],
      messages: [
        "stopped": taken((0x7d50_6f37_a92f_fd83, 9), (0x9abd_274d_b569_a852, 5), (0x27bd_fc49_f916_58ed, 1)),
        "killed": taken(
          (0x061c_9bd6_fc7b_3f15, 3), (0x9191_890d_1024_4c56, 2), (0x7d50_6f37_a92f_fd83, 9),
          (0x27bd_fc49_f916_58ed, 1), (0x9abd_274d_b569_a852, 8)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_a5ed_9f0a)],
      keys: ["2fafa61c", "09eb58b1"],
      identity: "6561faa8ae7e60150fb022bc7c2a498844554956565b7f4e90712c318b36e72f"),
    Release(
      commit: "2a138f97", upgradedFrom: nil,
      versions: [
        "binary": "1763946562737.0@5e92f406ba8279da",
        "empty": "1763946562697.0@5e92f406ba8279da",
        "ephemeral": "1763946562745.0@f9e3809e59a7e213",
        "expiring": "1763946562719.0@5e92f406ba8279da",
        "first": "1763946624121.0@88d9ed7dfab8affc",
        "long": "1763946562728.0@5e92f406ba8279da",
        "removed": "1763946622831.0@5e92f406ba8279da",
        "replaced": "1763946562714.0@5e92f406ba8279da",
        "schlüssel": "1763946562752.0@f9e3809e59a7e213",
        "second": "1763946624128.0@88d9ed7dfab8affc",
        "text": "1763946562691.0@5e92f406ba8279da",
        "third": "1763946624134.0@88d9ed7dfab8affc",
      ],
      stoppedHistory: .proven(at: 115_602_005_941_747_712, since: 115_602_001_895_948_288, doubt: 86_398_998),
      killedHistory: .proven(at: 115_602_005_952_626_688, since: 115_602_001_895_948_288, doubt: 86_399_789),
      greenfinch: MemberID(0xf9e3_809e_59a7_e213), unnamed: MemberID(0x3cfa_559a_1e22_a784),
      jackdaw: MemberID(0xa5dd_e50f_d6f5_8b37), incarnations: [(3, 2), (2, 1)],
      messages: [
        "stopped": taken((0xf9e3_809e_59a7_e213, 3), (0x3cfa_559a_1e22_a784, 1)),
        "killed": taken((0x3cfa_559a_1e22_a784, 1), (0xf9e3_809e_59a7_e213, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_b369_7367)],
      keys: ["924af34b", "8b7a82d2"],
      identity: "0b46d09d59d601fb6c257d1df538500b4260a3f4598f8ad80a57e19bb542b9f4"),
    Release(
      commit: "da3d6380", upgradedFrom: nil,
      versions: [
        "binary": "1764105740706.0@ffd282b1754b6ba4",
        "empty": "1764105740619.0@ffd282b1754b6ba4",
        "ephemeral": "1764105740717.0@516ef850fdd5de01",
        "expiring": "1764105740675.0@ffd282b1754b6ba4",
        "first": "1764105802874.0@4a22f9f3f91073c2",
        "long": "1764105740693.0@ffd282b1754b6ba4",
        "removed": "1764105800848.0@ffd282b1754b6ba4",
        "replaced": "1764105740662.0@ffd282b1754b6ba4",
        "schlüssel": "1764105740726.0@516ef850fdd5de01",
        "second": "1764105802915.0@4a22f9f3f91073c2",
        "text": "1764105740608.0@ffd282b1754b6ba4",
        "third": "1764105802947.0@4a22f9f3f91073c2",
      ],
      stoppedHistory: .proven(at: 115_612_437_851_209_728, since: 115_612_433_778_933_760, doubt: .max),
      killedHistory: .proven(at: 115_612_437_997_158_400, since: 115_612_433_778_933_760, doubt: .max),
      greenfinch: MemberID(0x516e_f850_fdd5_de01), unnamed: MemberID(0x2b02_b1ae_72e7_aeca),
      jackdaw: MemberID(0x2b03_de26_ced3_bcc6), incarnations: [(2, 1), (3, 1)],
      messages: [
        "stopped": taken((0x516e_f850_fdd5_de01, 3), (0x2b02_b1ae_72e7_aeca, 1)),
        "killed": taken((0x2b02_b1ae_72e7_aeca, 1), (0x516e_f850_fdd5_de01, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_bce6_5168)],
      keys: ["686df701", "01f823b6"],
      identity: "994d613b1525dcef54a3c53c6034ce926ec56a17fb2f86e0bb3dd27471171072"),
    Release(
      commit: "5f673166", upgradedFrom: nil,
      versions: [
        "binary": "1764207987494.0@24bed41aad4b27da",
        "empty": "1764207987412.0@24bed41aad4b27da",
        "ephemeral": "1764207987505.0@1c98b60e9803ca3f",
        "expiring": "1764207987463.0@24bed41aad4b27da",
        "first": "1764208048947.0@59e42d0bd97d493a",
        "long": "1764207987482.0@24bed41aad4b27da",
        "removed": "1764208047631.0@24bed41aad4b27da",
        "replaced": "1764207987449.0@24bed41aad4b27da",
        "schlüssel": "1764207987513.0@1c98b60e9803ca3f",
        "second": "1764208048954.0@59e42d0bd97d493a",
        "text": "1764207987401.0@24bed41aad4b27da",
        "third": "1764208048961.0@59e42d0bd97d493a",
      ],
      stoppedHistory: .proven(at: 115_619_138_678_161_408, since: 115_619_134_627_053_568, doubt: .max),
      killedHistory: .proven(at: 115_619_138_689_761_280, since: 115_619_134_627_053_568, doubt: .max),
      greenfinch: MemberID(0x1c98_b60e_9803_ca3f), unnamed: MemberID(0x5d60_6aa5_ff79_a143),
      jackdaw: MemberID(0xe77e_83ca_0a3a_ea11), incarnations: [(2, 2), (3, 1)],
      messages: [
        "stopped": taken((0x1c98_b60e_9803_ca3f, 3), (0x5d60_6aa5_ff79_a143, 1)),
        "killed": taken((0x5d60_6aa5_ff79_a143, 1), (0x1c98_b60e_9803_ca3f, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_c2fe_7a07)],
      keys: ["4cab5220", "2cb86352"],
      identity: "5ec9607334dcd2e958f0f8093c6d80161c8bea3db415db07eb45ccab0db082ca"),
    Release(
      commit: "d53d2a3e", upgradedFrom: nil,
      versions: [
        "binary": "1764286369041.0@ae70be592d8db362",
        "empty": "1764286368816.0@ae70be592d8db362",
        "ephemeral": "1764286369061.0@9c2d42ef835747cc",
        "expiring": "1764286368987.0@ae70be592d8db362",
        "first": "1764286431498.0@11465f210487b88f",
        "long": "1764286369022.0@ae70be592d8db362",
        "removed": "1764286429368.0@ae70be592d8db362",
        "replaced": "1764286368951.0@ae70be592d8db362",
        "schlüssel": "1764286369080.0@9c2d42ef835747cc",
        "second": "1764286431544.0@11465f210487b88f",
        "text": "1764286368772.0@ae70be592d8db362",
        "third": "1764286431604.0@11465f210487b88f",
      ],
      stoppedHistory: .proven(at: 115_624_275_518_291_968, since: 115_624_271_413_182_464, doubt: .max),
      killedHistory: .proven(at: 115_624_275_565_608_960, since: 115_624_271_413_182_464, doubt: .max),
      greenfinch: MemberID(0x9c2d_42ef_8357_47cc), unnamed: MemberID(0x230e_b36c_8018_a5cc),
      jackdaw: MemberID(0x5977_312d_95dd_6965), incarnations: [(3, 2), (2, 1)],
      messages: [
        "stopped": taken((0x9c2d_42ef_8357_47cc, 3), (0x230e_b36c_8018_a5cc, 1)),
        "killed": taken((0x230e_b36c_8018_a5cc, 1), (0x9c2d_42ef_8357_47cc, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_c7aa_7cdf)],
      keys: ["72fe4784", "d05bc3e7"],
      identity: "c24276bbf0d7eacfcd3de4767a7b679d3383a62c3a972b8d2969f8cc7d251cf4"),
    Release(
      commit: "bedf0b7a", upgradedFrom: nil,
      versions: [
        "binary": "1764535966326.0@a270d29083bb06d8",
        "empty": "1764535966005.0@a270d29083bb06d8",
        "ephemeral": "1764535966361.0@1f58d241bd86cca6",
        "expiring": "1764535966233.0@a270d29083bb06d8",
        "first": "1764536029489.0@4b72ecc17bd8072b",
        "long": "1764535966273.0@a270d29083bb06d8",
        "removed": "1764536026833.0@a270d29083bb06d8",
        "replaced": "1764535966182.0@a270d29083bb06d8",
        "schlüssel": "1764535966409.0@1f58d241bd86cca6",
        "second": "1764536029545.0@4b72ecc17bd8072b",
        "text": "1764535965940.0@a270d29083bb06d8",
        "third": "1764536029593.0@4b72ecc17bd8072b",
      ],
      stoppedHistory: .proven(at: 115_640_633_170_067_456, since: 115_640_629_014_364_160, doubt: .max),
      killedHistory: .proven(at: 115_640_633_217_581_056, since: 115_640_629_014_364_160, doubt: .max),
      greenfinch: MemberID(0x1f58_d241_bd86_cca6), unnamed: MemberID(0x448a_144e_6c57_ce2c),
      jackdaw: MemberID(0xf284_f389_8404_087a), incarnations: [(3, 2), (2, 1)],
      messages: [
        "stopped": taken((0x1f58_d241_bd86_cca6, 3), (0x448a_144e_6c57_ce2c, 1)),
        "killed": taken((0x448a_144e_6c57_ce2c, 1), (0x1f58_d241_bd86_cca6, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_d68b_0cca)],
      keys: ["ecc1ec37", "d3225600"],
      identity: "466c73218e2202aa391476e9a748216979af4fe970cf47f04b0870e92cd520d6"),
    Release(
      commit: "733b0f04", upgradedFrom: nil,
      versions: [
        "binary": "1764954266513.0@01a06cdca5cbb484",
        "empty": "1764954266340.0@01a06cdca5cbb484",
        "ephemeral": "1764954266544.0@6b5af06efc56fd7f",
        "expiring": "1764954266449.0@01a06cdca5cbb484",
        "first": "1764954328668.0@d36857e8da03b8ac",
        "long": "1764954266476.0@01a06cdca5cbb484",
        "removed": "1764954326801.0@01a06cdca5cbb484",
        "replaced": "1764954266419.0@01a06cdca5cbb484",
        "schlüssel": "1764954266570.0@6b5af06efc56fd7f",
        "second": "1764954328712.0@d36857e8da03b8ac",
        "text": "1764954266315.0@01a06cdca5cbb484",
        "third": "1764954328739.0@d36857e8da03b8ac",
      ],
      stoppedHistory: .proven(at: 115_668_046_848_917_504, since: 115_668_042_758_684_672, doubt: .max),
      killedHistory: .proven(at: 115_668_046_880_047_104, since: 115_668_042_758_684_672, doubt: .max),
      greenfinch: MemberID(0x6b5a_f06e_fc56_fd7f), unnamed: MemberID(0x8869_ebd2_24a2_db3f),
      jackdaw: MemberID(0x6a9d_caf2_20e5_1112), incarnations: [(3, 1), (2, 1)],
      messages: [
        "stopped": taken((0x6b5a_f06e_fc56_fd7f, 3), (0x8869_ebd2_24a2_db3f, 1)),
        "killed": taken((0x8869_ebd2_24a2_db3f, 1), (0x6b5a_f06e_fc56_fd7f, 6)),
      ],
      gone: [GoneMember(id: 0xc65e_a760_d374_70b9, since: 0x019a_ef79_cbe1)],
      keys: ["f1430b02", "e272235a"],
      identity: "a60f70e04ea89e062fec9a7df4e8503ccc965f8928343eac05958e715f6a1a07"),
  ]

  /// All messages of each run up to a number.
  private static func taken(_ origins: (run: UInt64, last: UInt64)...) -> TakenMessages {
    TakenMessages(origins: origins.map { TakenMessages.Origin(member: MemberID($0.run), floor: $0.last) })
  }
}
