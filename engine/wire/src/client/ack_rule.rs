//! AckRuleRequest: a client asks for a stronger acknowledgement rule than its cluster's.
//!
//! It is a separate message rather than a field of Establish, so that a node that does not know it
//! closes the connection. A node would skip an unknown field and acknowledge under the weaker rule.

use super::decode::session_block;
use crate::frame::{Frame, put};
use crate::server::MEMORY_CODE;
use crate::template::{AckRuleRequest, Template};
use gavel_types::AckRule;

/// Writes AckRuleRequest and returns its length. It goes before Establish, on every connection.
pub fn encode_ack_rule_request(rule: AckRule, out: &mut [u8]) -> usize {
    put(&AckRuleRequest { ack_rule: rule.code() }, out)
}

/// Writes the AckRuleRequest by which a client accepts the rule `memory`, and returns its length.
pub fn encode_memory_request(out: &mut [u8]) -> usize {
    put(&AckRuleRequest { ack_rule: MEMORY_CODE }, out)
}

/// The rule that a frame asks for; None unless it is a well-formed AckRuleRequest.
#[must_use]
pub fn decode_ack_rule_request(frame: &Frame<'_>) -> Option<AckRule> {
    if frame.template != AckRuleRequest::ID {
        return None;
    }
    let block: &AckRuleRequest = session_block(frame).ok()?;
    AckRule::from_code(block.ack_rule)
}

/// True of an AckRuleRequest for `memory`, by which a client accepts that rule.
#[must_use]
pub fn is_memory_request(frame: &Frame<'_>) -> bool {
    frame.template == AckRuleRequest::ID && frame.block.first() == Some(&MEMORY_CODE)
}
