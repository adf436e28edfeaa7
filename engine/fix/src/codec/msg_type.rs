//! The values of MsgType (35) that the gateway reads or writes, by their names in the FIX standard.

pub(crate) const HEARTBEAT: &[u8] = b"0";
pub(crate) const TEST_REQUEST: &[u8] = b"1";
pub(crate) const RESEND_REQUEST: &[u8] = b"2";
pub(crate) const REJECT: &[u8] = b"3";
pub(crate) const SEQUENCE_RESET: &[u8] = b"4";
pub(crate) const LOGOUT: &[u8] = b"5";
pub(crate) const EXECUTION_REPORT: &[u8] = b"8";
pub(crate) const ORDER_CANCEL_REJECT: &[u8] = b"9";
pub(crate) const LOGON: &[u8] = b"A";
pub(crate) const NEWS: &[u8] = b"B";
pub(crate) const NEW_ORDER_SINGLE: &[u8] = b"D";
pub(crate) const ORDER_CANCEL_REQUEST: &[u8] = b"F";
pub(crate) const ORDER_CANCEL_REPLACE_REQUEST: &[u8] = b"G";
pub(crate) const ORDER_STATUS_REQUEST: &[u8] = b"H";
pub(crate) const MARKET_DATA_REQUEST: &[u8] = b"V";
pub(crate) const MARKET_DATA_SNAPSHOT: &[u8] = b"W";
pub(crate) const MARKET_DATA_INCREMENT: &[u8] = b"X";
pub(crate) const MARKET_DATA_REQUEST_REJECT: &[u8] = b"Y";
pub(crate) const QUOTE_CANCEL: &[u8] = b"Z";
pub(crate) const MASS_QUOTE_ACK: &[u8] = b"b";
pub(crate) const SECURITY_DEFINITION_REQUEST: &[u8] = b"c";
pub(crate) const SECURITY_DEFINITION: &[u8] = b"d";
pub(crate) const SECURITY_STATUS_REQUEST: &[u8] = b"e";
pub(crate) const SECURITY_STATUS: &[u8] = b"f";
pub(crate) const MASS_QUOTE: &[u8] = b"i";
pub(crate) const BUSINESS_MESSAGE_REJECT: &[u8] = b"j";
pub(crate) const ORDER_MASS_CANCEL_REQUEST: &[u8] = b"q";
pub(crate) const ORDER_MASS_CANCEL_REPORT: &[u8] = b"r";
pub(crate) const SECURITY_LIST_REQUEST: &[u8] = b"x";
pub(crate) const SECURITY_LIST: &[u8] = b"y";
pub(crate) const TRADE_CAPTURE_REPORT_REQUEST: &[u8] = b"AD";
pub(crate) const TRADE_CAPTURE_REPORT: &[u8] = b"AE";
pub(crate) const ORDER_MASS_STATUS_REQUEST: &[u8] = b"AF";
pub(crate) const TRADE_CAPTURE_REPORT_REQUEST_ACK: &[u8] = b"AQ";
pub(crate) const COLLATERAL_REPORT: &[u8] = b"BA";
pub(crate) const COLLATERAL_INQUIRY: &[u8] = b"BB";
pub(crate) const COLLATERAL_INQUIRY_ACK: &[u8] = b"BG";
pub(crate) const ORDER_MASS_ACTION_REPORT: &[u8] = b"BZ";
pub(crate) const ORDER_MASS_ACTION_REQUEST: &[u8] = b"CA";
pub(crate) const PARTY_RISK_LIMITS_REQUEST: &[u8] = b"CL";
pub(crate) const PARTY_RISK_LIMITS_REPORT: &[u8] = b"CM";

pub(crate) fn is_status_request(kind: &[u8]) -> bool {
    matches!(kind, ORDER_STATUS_REQUEST | ORDER_MASS_STATUS_REQUEST)
}

pub(crate) fn is_cancel(kind: &[u8]) -> bool {
    matches!(
        kind,
        ORDER_CANCEL_REQUEST | ORDER_MASS_CANCEL_REQUEST | ORDER_MASS_ACTION_REQUEST | QUOTE_CANCEL
    )
}
