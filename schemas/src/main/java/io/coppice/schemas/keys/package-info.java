/** Ed25519 keys in files, and as text for people. Agents, keepers and partners sign with them. */
package io.coppice.schemas.keys;
