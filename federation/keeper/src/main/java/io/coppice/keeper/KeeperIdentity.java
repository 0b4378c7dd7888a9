package io.coppice.keeper;

import io.coppice.consent.ConsentPolicy;
import java.security.KeyPair;

/**
 * Which partner a keeper works for, and whom it knows.
 *
 * @param name of the partner, as in the definitions of runs
 * @param key the partner's long-lived key, with which it vouches for its agents and its keeper
 * @param verifies whether the keeper recomputes the whole log. If not, it takes aggregates and
 *     masks as they are, and the operator could give agents a crafted model
 */
public record KeeperIdentity(String name, KeyPair key, ConsentPolicy consent, boolean verifies) {}
