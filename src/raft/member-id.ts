/**
 * Identifies a member within its cluster. An opaque string, compared by equality.
 *
 * @category Membership
 */
export type MemberId = string;
