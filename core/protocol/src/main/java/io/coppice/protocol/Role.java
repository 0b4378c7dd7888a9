package io.coppice.protocol;

import io.coppice.schemas.Partner;
import java.util.Collection;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What a member of a coalition contributes. The role is encoded in the member's name, so it is
 * covered by the key fingerprints that owners compare, and by their stored consent. An operator
 * therefore cannot change it.
 */
public enum Role {
  /** An organisation with data. It may also run a keeper. */
  PARTNER,
  /** A party without data, which only runs a keeper. It counts in no sum and in no quorum. */
  KEEPER_ONLY;

  /** The suffix that marks a name as that of a {@link #KEEPER_ONLY} member. */
  public static final String KEEPER_SUFFIX = "-keeper";

  /** Returns the role of the member with this name. */
  public static Role of(String name) {
    return name.endsWith(KEEPER_SUFFIX) ? KEEPER_ONLY : PARTNER;
  }

  /** Whether the member with this name has this role. */
  public boolean includes(String name) {
    return of(name) == this;
  }

  /** Returns the members that have this role. */
  public Set<Partner> among(Collection<Partner> members) {
    return members.stream()
        .filter(member -> includes(member.getName()))
        .collect(Collectors.toUnmodifiableSet());
  }
}
