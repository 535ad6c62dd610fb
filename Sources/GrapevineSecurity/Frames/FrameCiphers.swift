// The cipher of frames, with a key in it for each slot of a keyring.
//
// AES-128-OCB (RFC 7253) by OpenSSL, which has it on every processor. Where instructions for AES are missing, its time
// does not depend on the key. With a context kept for each key, as here, it is faster than OpenSSL's AES-GCM and
// ChaCha20-Poly1305; `openssl speed` sets contexts up anew and shows another order. XChaCha20's longer nonce, or a key
// for each sender, would be no safer: two frames differ in 64 bits of the sender and the counter in any case.
//
// Setting up a key costs more than a small frame, so each key has a context for sealing and one for opening.
// Both are created when the key is installed.

import CGrapevineCipher

/// Contexts of the cipher, one for sealing and one for opening with the key of each slot.
struct FrameCiphers: ~Copyable {
  private var sealing = [OpaquePointer?](repeating: nil, count: Keyring.capacity)
  private var opening = [OpaquePointer?](repeating: nil, count: Keyring.capacity)
  /// OpenSSL, loaded with the first key.
  private var openSSL: gv_cipher_functions?

  init() {}

  deinit {
    guard let openSSL else { return }
    // Freeing zeroes the key in them.
    for context in sealing { openSSL.EVP_CIPHER_CTX_free(context) }
    for context in opening { openSSL.EVP_CIPHER_CTX_free(context) }
  }

  /// Sets up the key of a slot, 16 bytes.
  ///
  /// - Throws: `library` or `memory`.
  mutating func set(_ slot: Int, key: UnsafePointer<UInt8>) throws(SecurityError) {
    clear(slot)
    let openSSL = try load()
    guard let seal = openSSL.EVP_CIPHER_CTX_new(), let open = openSSL.EVP_CIPHER_CTX_new() else {
      throw SecurityError(.memory, "no memory for a cipher: raise the program's memory limit")
    }
    (sealing[slot], opening[slot]) = (seal, open)
    guard openSSL.EVP_EncryptInit_ex(seal, openSSL.EVP_aes_128_ocb(), nil, key, nil) == 1,
      openSSL.EVP_DecryptInit_ex(open, openSSL.EVP_aes_128_ocb(), nil, key, nil) == 1
    else {
      clear(slot)
      throw SecurityError(.library, "OpenSSL has no AES-128-OCB: does its configuration leave it out?")
    }
  }

  private mutating func load() throws(SecurityError) -> gv_cipher_functions {
    if let openSSL { return openSSL }
    guard let functions = gv_cipher_load()?.pointee else {
      let file = String(cString: gv_cipher_library)
      throw SecurityError(
        .library, "keys need \(file) of OpenSSL, which is not installed: \(String(cString: gv_cipher_remedy))"
      )
    }
    openSSL = functions
    return functions
  }

  /// Removes the key of a slot.
  mutating func clear(_ slot: Int) {
    guard let openSSL else { return }
    openSSL.EVP_CIPHER_CTX_free(sealing[slot])
    openSSL.EVP_CIPHER_CTX_free(opening[slot])
    (sealing[slot], opening[slot]) = (nil, nil)
  }

  /// Encrypts, and writes the tag of 16 bytes after the ciphertext.
  ///
  /// - Parameters:
  ///   - nonce: 12 bytes, used once under this key.
  ///   - associated: Further bytes to authenticate.
  @inline(__always)
  func seal(
    _ slot: Int, nonce: UnsafePointer<UInt8>, associated: UnsafePointer<UInt8>, _ associatedCount: Int,
    _ payload: UnsafePointer<UInt8>?, _ count: Int, to output: UnsafeMutablePointer<UInt8>
  ) -> Bool {
    guard let openSSL, let context = sealing[slot], let size = CInt(exactly: count) else { return false }
    var written: CInt = 0
    guard openSSL.EVP_EncryptInit_ex(context, nil, nil, nil, nonce) == 1,
      openSSL.EVP_EncryptUpdate(context, nil, &written, associated, CInt(associatedCount)) == 1
    else { return false }
    written = 0
    // The last call writes the last, incomplete block, within the payload's length.
    guard size == 0 || openSSL.EVP_EncryptUpdate(context, output, &written, payload, size) == 1,
      openSSL.EVP_EncryptFinal_ex(context, output + Int(written), &written) == 1
    else { return false }
    return openSSL.EVP_CIPHER_CTX_ctrl(
      context, EVP_CTRL_AEAD_GET_TAG, CInt(SealedFrame.tagLength), output + count) == 1
  }

  /// Decrypts, also in place. The output must not be used unless this returns true.
  ///
  /// - Parameter tag: 16 bytes.
  @inline(__always)
  func open(
    _ slot: Int, nonce: UnsafePointer<UInt8>, associated: UnsafePointer<UInt8>, _ associatedCount: Int,
    _ body: UnsafePointer<UInt8>, _ count: Int, tag: UnsafePointer<UInt8>,
    to output: UnsafeMutablePointer<UInt8>
  ) -> Bool {
    guard let openSSL, let context = opening[slot], let size = CInt(exactly: count) else { return false }
    var written: CInt = 0
    guard openSSL.EVP_DecryptInit_ex(context, nil, nil, nil, nonce) == 1,
      openSSL.EVP_DecryptUpdate(context, nil, &written, associated, CInt(associatedCount)) == 1,
      openSSL.EVP_CIPHER_CTX_ctrl(
        context, EVP_CTRL_AEAD_SET_TAG, CInt(SealedFrame.tagLength), UnsafeMutablePointer(mutating: tag)) == 1
    else { return false }
    written = 0
    return (size == 0 || openSSL.EVP_DecryptUpdate(context, output, &written, body, size) == 1)
      && openSSL.EVP_DecryptFinal_ex(context, output + Int(written), &written) == 1
  }

  /// Reverts an `open` in place under the wrong key: encrypting again with that key restores the bytes.
  func undo(
    _ slot: Int, nonce: UnsafePointer<UInt8>, _ body: UnsafeMutablePointer<UInt8>, _ count: Int
  ) {
    guard let openSSL, let context = sealing[slot], let size = CInt(exactly: count), size > 0 else { return }
    var written: CInt = 0
    guard openSSL.EVP_EncryptInit_ex(context, nil, nil, nil, nonce) == 1,
      openSSL.EVP_EncryptUpdate(context, body, &written, body, size) == 1
    else { return }
    _ = openSSL.EVP_EncryptFinal_ex(context, body + Int(written), &written)
  }
}
